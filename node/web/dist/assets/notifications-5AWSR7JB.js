import{a}from"./chunk-EVEUVLKL.js";import"./chunk-CVPHXYGD.js";import"./chunk-IDNEIR6P.js";export{a as notificationsOf};
