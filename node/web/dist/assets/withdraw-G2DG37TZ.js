import{a,b,c}from"./chunk-3CQRYDST.js";import"./chunk-RNYE6OZQ.js";import"./chunk-AVRB36PD.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
