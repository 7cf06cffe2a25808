import{a,b,c,d}from"./chunk-XHGFIL6J.js";import"./chunk-RLSPGCXH.js";import"./chunk-EFLX6REC.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
