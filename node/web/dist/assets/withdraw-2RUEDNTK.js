import{a,b,c}from"./chunk-LHKOZJU2.js";import"./chunk-CNBZXDMH.js";import"./chunk-GEALIBKQ.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
