import{a,b,c}from"./chunk-NTCKBHWJ.js";import"./chunk-TGAHAENJ.js";import"./chunk-ZIOM5IH5.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
