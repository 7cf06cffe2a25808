import{a,b,c}from"./chunk-5Q37AE2O.js";import"./chunk-WR4V7F45.js";import"./chunk-UXOB5IOD.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
