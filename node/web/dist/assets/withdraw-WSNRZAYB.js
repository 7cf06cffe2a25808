import{a,b,c}from"./chunk-53E6EMYM.js";import"./chunk-67YT6GXZ.js";import"./chunk-YQZJV3KV.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
