import{a,b,c}from"./chunk-SLDQWKBM.js";import"./chunk-ZF257YIH.js";import"./chunk-MKISYEJR.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
