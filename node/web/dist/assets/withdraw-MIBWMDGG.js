import{a,b,c}from"./chunk-PJTSIRDD.js";import"./chunk-FZUOJQ2H.js";import"./chunk-2C3JAG64.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
