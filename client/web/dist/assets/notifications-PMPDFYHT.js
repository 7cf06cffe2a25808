import{a}from"./chunk-IDTDNUTY.js";import"./chunk-34MBLXZX.js";import"./chunk-RFFSZG7S.js";export{a as notificationsOf};
