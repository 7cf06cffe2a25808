import{a,b,c,d}from"./chunk-S4D2T4CY.js";import"./chunk-Q6SDB6EA.js";import"./chunk-E2DWLJXH.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
