import{a,b,c}from"./chunk-K5524AX5.js";import"./chunk-OVE7UTHW.js";import"./chunk-7N777RS2.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
