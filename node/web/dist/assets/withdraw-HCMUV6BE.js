import{a,b,c}from"./chunk-MQHWLJKM.js";import"./chunk-QWPRGP32.js";import"./chunk-YQNVKAGG.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
