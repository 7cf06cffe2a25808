import{b as a}from"./chunk-Q5DVYDLM.js";import"./chunk-CIPZZZDF.js";import"./chunk-W5YQQQL4.js";export{a as notificationsOf};
