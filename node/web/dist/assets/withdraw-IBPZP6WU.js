import{a,b,c}from"./chunk-ES44JQSY.js";import"./chunk-JHEULQQK.js";import"./chunk-VF7GSH6S.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
