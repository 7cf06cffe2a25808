import{a,b,c}from"./chunk-675RROR2.js";import"./chunk-6MTUXFTK.js";import"./chunk-U42HVZ4N.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
