import{a,b,c,d}from"./chunk-UJF6DGA3.js";import"./chunk-7VUFAOE7.js";import"./chunk-CDUUE3VP.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
