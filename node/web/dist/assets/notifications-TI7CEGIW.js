import{b as a}from"./chunk-IEKU4HVP.js";import"./chunk-V65JBH7N.js";import"./chunk-E2MHL74Z.js";export{a as notificationsOf};
