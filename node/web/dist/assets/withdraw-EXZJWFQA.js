import{a,b,c}from"./chunk-22UO23NE.js";import"./chunk-F6QESVGR.js";import"./chunk-LKEKGI62.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
