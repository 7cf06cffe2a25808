import{a,b,c}from"./chunk-QMGHWDEK.js";import"./chunk-F42WSFK4.js";import"./chunk-GPK3QH3Z.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
