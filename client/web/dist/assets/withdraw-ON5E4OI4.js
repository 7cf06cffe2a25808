import{a,b,c,d}from"./chunk-WDZQTP4R.js";import"./chunk-SALXLMYY.js";import"./chunk-CGSIM7MQ.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
