import{a,b,c}from"./chunk-5IY72CCM.js";import"./chunk-27WX7PLT.js";import"./chunk-W5YQQQL4.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
