import{a,b,c,d}from"./chunk-ZKGUFFT6.js";import"./chunk-G7O5N36H.js";import"./chunk-IPLLTKL5.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
