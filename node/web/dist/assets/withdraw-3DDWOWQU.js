import{a,b,c}from"./chunk-FQFM43GC.js";import"./chunk-ELUX4AZ6.js";import"./chunk-OMGD4TSU.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
