import{a,b,c,d}from"./chunk-SF2XLTBJ.js";import"./chunk-FPTUSWBG.js";import"./chunk-O3EFNLNY.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
