import{a,b,c}from"./chunk-EXHB234E.js";import"./chunk-X5UJVTA3.js";import"./chunk-3J4M5RXP.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
