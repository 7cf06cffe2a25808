import{b as a}from"./chunk-S47KR2JG.js";import"./chunk-SRPQPDKC.js";import"./chunk-OMGD4TSU.js";export{a as notificationsOf};
