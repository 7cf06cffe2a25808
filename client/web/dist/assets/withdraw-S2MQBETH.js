import{a,b,c,d}from"./chunk-KOOUQJA7.js";import"./chunk-XMG7XI4N.js";import"./chunk-XO5WV4JS.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
