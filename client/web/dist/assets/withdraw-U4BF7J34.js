import{a,b,c,d}from"./chunk-EJWJ56YC.js";import"./chunk-SFUVVSD4.js";import"./chunk-QMKFOSGE.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
