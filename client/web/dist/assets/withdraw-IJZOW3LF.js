import{a,b,c,d}from"./chunk-IBG4T4XX.js";import"./chunk-NJO6AZYT.js";import"./chunk-PIMNBIZK.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
