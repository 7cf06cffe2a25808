import{a,b,c}from"./chunk-4HMVF2NK.js";import"./chunk-K2IFTCO5.js";import"./chunk-YIV7BVCE.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
