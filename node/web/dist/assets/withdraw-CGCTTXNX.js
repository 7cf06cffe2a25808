import{a,b,c}from"./chunk-CPV65AS4.js";import"./chunk-LKQ6JSF2.js";import"./chunk-3XZGDBFO.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
