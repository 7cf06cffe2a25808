import{a,b,c,d}from"./chunk-GZGMUBGZ.js";import"./chunk-LOFZ44OR.js";import"./chunk-KFI22FOS.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
