import{a,b,c}from"./chunk-WJ6WTXBN.js";import"./chunk-S4XVG2WE.js";import"./chunk-M5N7LDHX.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
