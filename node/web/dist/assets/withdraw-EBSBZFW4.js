import{a,b,c}from"./chunk-DDI4WZTY.js";import"./chunk-KFCTVTKH.js";import"./chunk-N22HO5NP.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
