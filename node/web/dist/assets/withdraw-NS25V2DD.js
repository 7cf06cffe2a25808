import{a,b,c}from"./chunk-B5Y5KQWE.js";import"./chunk-RPI7ZQZY.js";import"./chunk-XVI4NBYF.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
