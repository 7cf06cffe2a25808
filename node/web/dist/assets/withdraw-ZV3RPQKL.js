import{a,b,c}from"./chunk-OJ5MGGP3.js";import"./chunk-MWEZOTPG.js";import"./chunk-AA7COU4R.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
