import{a,b,c,d}from"./chunk-ICUU5RZW.js";import"./chunk-XSUJNN3L.js";import"./chunk-R3TUWWBN.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
