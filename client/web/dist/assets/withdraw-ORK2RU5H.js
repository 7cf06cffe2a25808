import{a,b,c,d}from"./chunk-KXZPG23A.js";import"./chunk-GT4E3BDK.js";import"./chunk-LPXGYID4.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
