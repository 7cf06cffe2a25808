import{a}from"./chunk-MG4GLN4D.js";import"./chunk-SWDQ4BNB.js";import"./chunk-LKEKGI62.js";export{a as notificationsOf};
