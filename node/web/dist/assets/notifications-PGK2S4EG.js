import{a}from"./chunk-AGHX2MXN.js";import"./chunk-X2PAI2XN.js";import"./chunk-YVUOS2GG.js";export{a as notificationsOf};
