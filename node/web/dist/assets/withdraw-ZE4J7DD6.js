import{a,b,c}from"./chunk-QD5LRQP3.js";import"./chunk-MN6Z5U6P.js";import"./chunk-CGKZP5AJ.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
