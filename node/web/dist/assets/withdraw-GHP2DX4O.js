import{a,b,c}from"./chunk-ZA4OHH4L.js";import"./chunk-D4L3OGM2.js";import"./chunk-SQDEAAU6.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
