import{a,b,c}from"./chunk-WOPLI3OI.js";import"./chunk-BAOVI4AB.js";import"./chunk-YVUOS2GG.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
