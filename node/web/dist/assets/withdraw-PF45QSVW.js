import{a,b,c,d}from"./chunk-NFX5HXFY.js";import"./chunk-BWUPH2LU.js";import"./chunk-2HEQOGC3.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
