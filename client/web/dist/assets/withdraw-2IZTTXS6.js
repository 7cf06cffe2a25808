import{a,b,c,d}from"./chunk-SYM2WH3D.js";import"./chunk-JH64JF6H.js";import"./chunk-RINY3WI4.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
