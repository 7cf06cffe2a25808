import{a,b,c,d}from"./chunk-WW2PYPSN.js";import"./chunk-RBGMQXNQ.js";import"./chunk-5YHDPSAJ.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
