import{a,b,c,d}from"./chunk-IZSEUWSX.js";import"./chunk-YRZKCWIO.js";import"./chunk-AEUF6UY2.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
