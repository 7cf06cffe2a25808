import{a,b,c,d}from"./chunk-HXLNK3O4.js";import"./chunk-UF5ZUZUC.js";import"./chunk-RFFSZG7S.js";export{b as Withdraw,c as WithdrawAfter,d as WithdrawalPage,a as useCopyWithdrawal};
