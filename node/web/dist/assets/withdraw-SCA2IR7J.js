import{a,b,c}from"./chunk-SL4QR2TJ.js";import"./chunk-EOVWXE5A.js";import"./chunk-Z7LO4WRR.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
