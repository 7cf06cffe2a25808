import{a,b,c}from"./chunk-DTQMWOLL.js";import"./chunk-2TYTTC55.js";import"./chunk-AXI4I5HF.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
