import{a,b,c,d}from"./chunk-MYUUUJ3A.js";import"./chunk-RFX7W3V4.js";import"./chunk-DO2LPQBM.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
