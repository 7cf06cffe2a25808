import{a,b,c}from"./chunk-YTSIXW7I.js";import"./chunk-HC3RYPKF.js";import"./chunk-E2MHL74Z.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
