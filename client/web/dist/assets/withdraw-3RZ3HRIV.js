import{a,b,c,d}from"./chunk-ZP5KOSSR.js";import"./chunk-U4IAXMWX.js";import"./chunk-HBKMJS6O.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
