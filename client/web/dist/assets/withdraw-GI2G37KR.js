import{a,b,c,d}from"./chunk-MK3TJMZ3.js";import"./chunk-XHHTUARP.js";import"./chunk-QSZSMYP4.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
