import{a,b,c}from"./chunk-LGVBPXKI.js";import"./chunk-VLODLNOF.js";import"./chunk-GPZTZPMM.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
