import{a,b,c}from"./chunk-CGXJC6LJ.js";import"./chunk-X3CQMDNH.js";import"./chunk-SEXN4XWN.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
