import{a,b,c}from"./chunk-B4DQBFI2.js";import"./chunk-B72JHROA.js";import"./chunk-YPUW37VP.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
