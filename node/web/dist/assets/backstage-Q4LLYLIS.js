import{a,b,c}from"./chunk-ZJ73UPQZ.js";import"./chunk-GPZTZPMM.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
