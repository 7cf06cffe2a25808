import{a,b,c,d}from"./chunk-BZ7SZORE.js";import"./chunk-HAHDLW2V.js";import"./chunk-YI6TCKRN.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
