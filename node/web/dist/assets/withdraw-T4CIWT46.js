import{a,b,c}from"./chunk-DY2DN35N.js";import"./chunk-KLMGMP6W.js";import"./chunk-YBDBZCE7.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
