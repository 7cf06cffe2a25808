import{a,b,c}from"./chunk-I6HM27AZ.js";import"./chunk-EKOV7CHT.js";import"./chunk-IDNEIR6P.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
