import{b as a}from"./chunk-355O5XTH.js";import"./chunk-2YBEZUDH.js";import"./chunk-XVI4NBYF.js";export{a as notificationsOf};
