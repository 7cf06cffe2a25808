import{a,b,c}from"./chunk-YZL4GPGE.js";import"./chunk-ZPV2FV7L.js";import"./chunk-M3DU35MS.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
