import{a,b,c}from"./chunk-6PL5JZBJ.js";import"./chunk-GESTJ6LT.js";import"./chunk-DJ7IKV6X.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
