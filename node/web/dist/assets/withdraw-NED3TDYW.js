import{a,b,c}from"./chunk-2S6H63UK.js";import"./chunk-XEZURZM5.js";import"./chunk-HEMGIX2I.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
