import{a,b,c}from"./chunk-KX3WSY45.js";import"./chunk-SZSNITV4.js";import"./chunk-THGPBU4T.js";export{a as Withdraw,b as WithdrawAfter,c as WithdrawalPage};
