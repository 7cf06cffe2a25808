import{a,b,c,d}from"./chunk-3XK53N5E.js";import"./chunk-VSESDU6M.js";import"./chunk-Z3WYXFVV.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
